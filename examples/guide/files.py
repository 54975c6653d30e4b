"""Chapter 7: file sharing, with chunks that are requested by hash."""

from hashlib import sha256
from pathlib import Path

from gossipnode import DataReply, DataRequest, RefusedError, run
from routing import RoutingNode

CHUNK = 8192  # bytes
HASH = 32  # bytes
RETRY_TIME = 5  # seconds
ATTEMPTS = 12


class FileNode(RoutingNode):
    """Shares files and downloads them."""

    def on_start(self):
        super().on_start()
        self.blocks = {}  # hash -> chunk or metafile
        self.files = {}  # metahash -> file name
        self.requests = {}  # requested hash -> (callback, retry timer)

    def on_command(self, command):
        if command.request:
            self.download(command.file, command.request, command.destination)
        else:
            self.share(command.file)

    def share(self, name):
        path = Path("_SharedFiles", name)
        content = path.read_bytes() if path.is_file() else b""
        chunks = [content[start : start + CHUNK] for start in range(0, len(content), CHUNK)]
        metafile = b"".join(self.store(chunk) for chunk in chunks)
        if not 0 < len(metafile) <= CHUNK:
            raise RefusedError(f"{path} must be a file of 1 byte to 2 MiB.")
        self.files[self.store(metafile)] = name

    def store(self, block):
        """Stores a block and returns its hash."""
        key = sha256(block).digest()
        self.blocks[key] = block
        return key

    def on_data_request(self, request, _):
        if request.destination != self.name:
            return self.forward(request)
        block = self.blocks.get(request.hash_value)
        if block is not None:
            self.forward(DataReply(hash_value=request.hash_value, data=block, **self.envelope(request.origin)))

    def download(self, name, metahash, source):
        """Requests the next missing block: first the metafile, then each chunk in order."""

        def resume():
            self.download(name, metahash, source)

        if metahash not in self.blocks:
            print(f"DOWNLOADING metafile of {name} from {source}")
            return self.fetch(metahash, source, resume)
        self.files[metahash] = name
        hashes = self.hashes_of(metahash)
        for number, key in enumerate(hashes, 1):
            if key not in self.blocks:
                print(f"DOWNLOADING {name} chunk {number} from {source}")
                return self.fetch(key, source, resume)
        self.save(name, b"".join(self.blocks[key] for key in hashes))

    def hashes_of(self, metahash):
        """Returns the hashes of a file's chunks."""
        metafile = self.blocks[metahash]
        return [metafile[start : start + HASH] for start in range(0, len(metafile), HASH)]

    def fetch(self, key, source, resume, attempts=ATTEMPTS):
        """Requests a block, and retries until it arrives or the attempts run out."""
        if attempts == 0:
            return print(source, "is not responding")
        self.forward(DataRequest(hash_value=key, **self.envelope(source)))
        self.requests[key] = resume, self.set_timer(RETRY_TIME, self.fetch, key, source, resume, attempts - 1)

    def on_data_reply(self, reply, _):
        if reply.destination != self.name:
            return self.forward(reply)
        if reply.hash_value in self.requests and sha256(reply.data).digest() == reply.hash_value:
            self.store(reply.data)
            resume, timer = self.requests.pop(reply.hash_value)
            timer.cancel()
            resume()

    def save(self, name, content):
        directory = Path("_Downloads")
        directory.mkdir(exist_ok=True)
        partial = directory / f".{Path(name).name}"
        partial.write_bytes(content)
        partial.replace(directory / Path(name).name)
        print("RECONSTRUCTED file", name)


if __name__ == "__main__":
    run(FileNode)
