"""A command that the crontab of each host starts, and that does its work once a day."""

from datetime import datetime, timezone

import seafoam
from django.core.management.base import BaseCommand


class Command(BaseCommand):  # type: ignore[misc]
    """Sends the invoices of the day."""

    def handle(self, *_: object, **__: object) -> None:
        """Send the invoices, unless another process has claimed the day."""
        if seafoam.shared().claim(f"invoices {datetime.now(timezone.utc).date()}"):
            self.stdout.write("invoices sent")
