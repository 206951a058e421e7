"""Runs one program where only the loopback interface exists.

Call it as `unshare --net python3 alone.py PROGRAM...`.
"""

import os
import sys

from pair import turn_loopback_on

if __name__ == "__main__":
    turn_loopback_on()
    os.execvp(sys.argv[1], sys.argv[1:])
