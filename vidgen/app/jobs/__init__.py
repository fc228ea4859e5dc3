"""Batches of clips: lists of them, a ledger of their results, and engines that process them.

A batch keeps these promises: every clip is done exactly once or listed with the reason why not; a bad clip never stops the others;
clips interrupted by a killed process are done again; and starting the batch again continues it. All state is in the output folder:
the outputs, which appear complete by a rename, and the ledger next to them. Doing a clip twice is harmless, so an engine may lose
any worker at any moment.
"""
