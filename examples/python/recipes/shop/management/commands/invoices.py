"""A command that the crontab of each host starts, and that does its work once a day."""

from datetime import UTC, datetime

import seafoam.blocking
from django.core.management.base import BaseCommand


class Command(BaseCommand):  # type: ignore[misc]
    """Sends the invoices of the day."""

    def handle(self, *_: object, **__: object) -> None:
        """Send the invoices, unless another process has sent those of the day."""
        midnight = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
        seafoam.shared().run_task("invoices", midnight, self.send, grace=2 * 86_400)

    def send(self, _: seafoam.blocking.Run) -> None:
        """Send the invoices."""
        self.stdout.write("invoices sent")
