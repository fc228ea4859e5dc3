"""`vidgen doctor`: describe the environment for a bug report, or check a run."""

from pathlib import Path
from typing import Annotated, Any

from vidgen.system import durable
from vidgen.system.tasks import Argument, Task, Unused


class Doctor(Task):
    """Show versions and devices for bug reports, or check a run.

    With a run folder RUN, verify the checksums of all files and whether training can be resumed. The exit code is 0 if everything
    is intact, 3 if something is damaged but training can be resumed, and 1 if it cannot.
    """

    examples = "vidgen doctor\nvidgen doctor runs/street"

    run_: Annotated[Path | None, Argument("[RUN]")] = None
    folder: Path = Path()
    """Folder to test writing in."""

    def unused(self) -> Unused:
        """What belongs to the check of the machine."""
        if self.run_ is not None:
            yield "on the check of a run", ("folder",)

    def run(self, claim: durable.Claim) -> dict[str, Any]:
        """Inspect the environment or the run."""
        if self.run_ is not None:
            from vidgen.training.health import doctor_run

            return doctor_run(self.run_)
        from vidgen.inference.environment import describe

        return describe(self.folder)

    def enforce(self, result: dict[str, Any]) -> None:
        """Fail if a run is damaged."""
        if self.run_ is not None:
            from vidgen.training.health import enforce

            enforce(result)
