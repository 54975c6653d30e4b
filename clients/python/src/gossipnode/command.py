"""Client commands, in the format of the EPFL course's clients."""

from dataclasses import dataclass


@dataclass
class Command:
    """A request from a client to send a message, share a file, download a file or search for files.

    Attributes:
        text: Message to send.
        destination: Recipient of a private message, or the node to download from.
        file: File to share, or the name under which to save a download.
        request: Metahash of the file to download.
        keywords: Comma-separated search keywords.
        budget: Maximum number of nodes that the search queries. 0 if the client did not set a budget.
    """

    text: str = ""
    destination: str = ""
    file: str = ""
    request: bytes = b""
    keywords: str = ""
    budget: int = 0

    @property
    def is_text(self) -> bool:
        """Whether the command sends a message, as opposed to a file operation."""
        return not (self.file or self.request or self.keywords)
