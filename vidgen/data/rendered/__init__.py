"""Paired data sets that the street renderer writes: frames, labels, instances, flow and occlusion.

`shots` chooses and renders the drives, `pairs` derives the ground truth of each frame, `files` stores it, and `writing` resumes.
"""
