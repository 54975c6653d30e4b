"""Chapter 3: nodes compare Status packets to find the rumors that they are missing."""

from gossipnode import run
from rumors import RumorNode


class StatusNode(RumorNode):
    """Compares its version vector with each peer's version vector."""

    def on_status(self, status, sender):
        theirs = {entry.identifier: entry.next_id for entry in status.want}
        missing = self.first_missing(theirs)
        if missing is not None:
            self.send_rumor(sender, missing)
        elif any(next_id > self.next_id(origin) for origin, next_id in theirs.items()):
            self.send_status(sender)
        else:
            print("IN SYNC WITH", sender)

    def first_missing(self, theirs):
        """Returns the first rumor that a peer with this version vector is missing, or None."""
        for origin, rumors in self.rumors.items():
            held = max(theirs.get(origin, 1), 1) - 1
            if held < len(rumors):
                return rumors[held]
        return None


if __name__ == "__main__":
    run(StatusNode)
