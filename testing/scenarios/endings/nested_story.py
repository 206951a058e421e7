"""Plays one cell with nested holds."""

import threading
import time

from nested_table import HOLDS
from story import EXPIRY_S, REQUEST_S, Story


class NestedStory(Story):
    """The successor asks for each of the two holds separately."""

    def arguments(self):
        cell = self.cell
        outer, inner = ((cell.kinds[hold], f"{cell.lease_s(hold)}000") for hold in HOLDS)
        return [*outer, *inner, cell.situation, cell.target]

    def ask_for(self, hold):
        def work(_):
            self.note(f"{hold}-successor")

        arguments = (self.cell.kinds[hold], hold, self.scheduled_millis, work)
        thread = threading.Thread(target=self.setup.ask, args=arguments, daemon=True)
        thread.start()
        return thread

    def disturb(self):
        if self.cell.situation == "lost":
            self.setup.begin_outage()
            time.sleep(EXPIRY_S)
            return
        if self.cell.situation == "stop":
            self.cue.with_suffix(".stop").touch()
            self.await_line("the holder stops its call", "stopping")
        else:
            self.holder.terminate()
            self.await_line("`leave` and `close` return", "closed")
        time.sleep(2 * REQUEST_S)

    def play(self):
        cell = self.cell
        self.await_line("the holder begins", "inner-begin")
        requests = {hold: self.ask_for(hold) for hold in HOLDS}
        time.sleep(REQUEST_S)
        self.disturb()
        self.cue.touch()
        self.await_line("the inner function ends", "inner-end")
        if cell.situation == "lost":
            self.setup.end_outage()
        self.await_line("the outer function ends", "outer-end")
        self.await_line("the holder's call ends", "returned", "raised")
        for hold, request in requests.items():
            if cell.kinds[hold] == "task":
                self.until(f"the {hold} task is complete", lambda r=request: not r.is_alive())
            else:
                self.await_line(f"the successor gets the {hold} hold", f"{hold}-successor")
        if cell.situation != "shutdown":
            self.holder.terminate()
        self.await_exit()
