"""Chapter 8: file search, with a budget that limits the number of nodes queried."""

import random
from fnmatch import fnmatchcase

from files import FileNode
from gossipnode import RefusedError, SearchReply, SearchRequest, SearchResult, run

FIRST_BUDGET, LAST_BUDGET = 2, 32
ENOUGH = 2  # full matches
DUPLICATE_TIME = 0.5  # seconds


class SearchNode(FileNode):
    """Finds files by keywords in their names."""

    def on_start(self):
        super().on_start()
        self.recent = set()  # (origin, keywords) of requests from the last half second
        self.found = {}  # (metahash, node) -> chunks that the node has
        self.full = None  # full matches of the active search

    def on_command(self, command):
        if not command.keywords:
            return super().on_command(command)
        self.full = set()
        self.search(command.keywords.split(","), command.budget)

    def download(self, name, metahash, source):
        """If the client gives no source, downloads from a node that a search has found."""
        found = [node for key, node in self.found if key == metahash]
        if not source and not found:
            raise RefusedError(f"No node is known to have {name}. Search for the file first.")
        super().download(name, metahash, source or random.choice(found))

    def search(self, keywords, budget, following=FIRST_BUDGET):
        """If no budget is given, repeats the search with a doubled budget until there are enough matches."""
        self.spread_request(SearchRequest(self.name, budget or following, keywords))
        if not budget and following < LAST_BUDGET:
            self.set_timer(1, self.search_again, keywords, 2 * following)

    def search_again(self, keywords, budget):
        if self.full is not None:
            self.search(keywords, 0, budget)

    def on_search_request(self, request, sender):
        key = (request.origin, *request.keywords)
        if key in self.recent or request.origin == self.name:
            return
        self.recent.add(key)
        self.set_timer(DUPLICATE_TIME, self.recent.discard, key)
        results = [self.describe(metahash) for metahash, name in self.files.items() if matches(name, request.keywords)]
        if results:
            self.forward(SearchReply(results=results, **self.envelope(request.origin)))
        self.spread_request(request, sender)

    def describe(self, metahash):
        hashes = self.hashes_of(metahash)
        held = [number for number, key in enumerate(hashes, 1) if key in self.blocks]
        return SearchResult(self.files[metahash], metahash, held, len(hashes))

    def spread_request(self, request, sender=None):
        """Subtracts 1 from the budget and divides the remainder among the other peers."""
        others = [peer for peer in self.peers if peer != sender]
        random.shuffle(others)
        for place, peer in enumerate(others):
            budget = (request.budget - 1 + len(others) - 1 - place) // len(others)
            if budget > 0:
                self.send(peer, SearchRequest(request.origin, budget, request.keywords))

    def on_search_reply(self, reply, _):
        if reply.destination != self.name:
            return self.forward(reply)
        for result in reply.results:
            self.on_result(result, reply.origin)

    def on_result(self, result, node):
        key, chunks = (result.metafile_hash, node), result.chunk_map
        if self.found.get(key) != chunks:
            self.found[key] = chunks
            listed = ",".join(map(str, chunks))
            print(f"FOUND match {result.file_name} at {node} metafile={key[0].hex()} chunks={listed}")
        if self.full is not None and len(chunks) == result.chunk_count:
            self.full.add(key)
            if len(self.full) == ENOUGH:
                self.full = None
                print("SEARCH FINISHED")


def matches(name, keywords):
    return any(fnmatchcase(name, f"*{keyword}*") for keyword in keywords)


if __name__ == "__main__":
    run(SearchNode)
