"""The printer in Python. See README.md."""

import sys
import threading
import traceback


def chatter(index: int) -> None:
    for peer in range(3):
        print("sent", index, "to", peer)


for index, line in enumerate(sys.stdin, 1):
    threading.Thread(target=chatter, args=(index,)).start()
    if sys.argv[1] == "pieces":
        print("applied", f"{index}:", *line.split(), end=" \n")
    else:
        print(f"applied {index}: {line.strip()}")
    if sys.argv[1] == "raises" and index == 2:
        try:
            int(line)
        except ValueError:
            traceback.print_exc()
