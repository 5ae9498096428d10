"""Added by the harness: writes each line of output at once, so that threads do not mix their lines."""

import sys

for stream in (sys.stdout, sys.stderr):
    if hasattr(stream, "reconfigure"):
        stream.reconfigure(line_buffering=True, write_through=False)
        # A longer line would be written before its newline.
        setattr(stream, "_CHUNK_SIZE", 1 << 20)  # noqa: B010

# This module hides the installation's module of the same name, if there is one.
sys.path[:] = [entry for entry in sys.path if entry != __file__.rpartition("/")[0]]
this_module = sys.modules.pop(__name__)
try:
    __import__(__name__)
except ImportError as error:
    sys.modules[__name__] = this_module
    # Python reports a failed import within the other module.
    if getattr(error, "name", __name__) != __name__:
        raise
