// Project layouts for the Go node in test/fixtures, modeled on public student submissions. They differ in directory
// structure, flag definitions, build setup and client language, but the node behaves the same in all of them.
//
// Each layout is a function that transforms a map from file paths to file contents.
const MODULE = 'module example.org/Peerster\n\ngo 1.21\n';

/** Moves the node's files to the directory `node` and the client's files to the directory `client`. */
function moveFiles(files, node, client) {
  const pathOf = (path) => (path.startsWith('client/') ? path.replace('client', client) : `${node}/${path}`);
  return Object.fromEntries(Object.entries(files).map(([path, text]) => [pathOf(path), text]));
}

/** Rewrites the node to define its flags with a `flag.FlagSet`, and to take one flag's name from a constant. */
function withFlagSet(files) {
  const main = files['main.go']
    .replace('\t"flag"\n', '')
    .replace('flag.Parse()', '_ = flags.Parse(os.Args[1:])')
    .replace('"gossipAddr"', 'gossipAddrName')
    .replaceAll(/\bflag\.(?=\w+\()/g, 'flags.');
  const flags = `package main

import (
	"flag"
	"os"
)

const gossipAddrName = "gossipAddr"

var flags = flag.NewFlagSet(os.Args[0], flag.ExitOnError)
`;
  return { ...files, 'main.go': main, 'flags.go': flags };
}

/** Makes the client bind a fixed port and hold it for 300 ms. */
function withClientPort(files) {
  const dial = `to, err := net.ResolveUDPAddr("udp4", "127.0.0.1:"+port)
	if err != nil {
		fail(err.Error())
	}
	defer time.Sleep(300 * time.Millisecond)
	conn, err := net.DialUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 10101}, to)`;
  const client = files['client/main.go'].replace('conn, err := net.Dial("udp4", "127.0.0.1:"+port)', dial);
  return { ...files, 'client/main.go': client.replace('\t"os"\n', '\t"os"\n\t"time"\n') };
}

const CREATE_DIRECTORY_SOURCE = `package main

import (
	"os"
	"path/filepath"
)

func init() {
	program, _ := os.Executable()
	directory := filepath.Join(filepath.Dir(program), "_SharedFiles")
	if _, err := os.Stat(directory); err != nil {
		err = os.Mkdir(directory, 0666)
		if err != nil {
			panic(err)
		}
	}
}
`;

const WEB_SERVER_SOURCE = `package main

import (
	"log"
	"net/http"
)

func init() {
	go func() { log.Println(http.ListenAndServe("127.0.0.1:8080", nil)) }()
}
`;

const PYTHON_CLIENT = `#!/usr/bin/env python3
import argparse, socket

parser = argparse.ArgumentParser()
for name in ("UIPort", "msg", "dest", "file", "request", "keywords"):
    parser.add_argument("-" + name, default="")
parser.add_argument("-budget", type=int, default=0)
given = parser.parse_args()


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


texts = [given.msg.encode(), given.dest.encode(), given.file.encode(), bytes.fromhex(given.request), given.keywords.encode()]
fields = [varint(at + 1 << 3 | 2) + varint(len(text)) + text for at, text in enumerate(texts)]
message = b"".join(fields) + varint(6 << 3) + varint(given.budget)
socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(message, ("127.0.0.1", int(given.UIPort)))
`;

const MAKEFILE = `all:
	go build -o Peerster .
	cd client && go build -o client .

clean:
	rm -f Peerster client/client
`;

const codec = 'github.com/dedis/protobuf';

export const LAYOUTS = {
  plain: (files) => files,
  'in nested directories': (files) =>
    moveFiles(files, 'homework 1/Peerster-master', 'homework 1/Peerster-master/client'),
  'with a cmd directory': (files) => ({ ...moveFiles(files, 'cmd/peerster', 'cmd/client'), 'go.mod': MODULE }),
  'with a FlagSet': withFlagSet,
  'with flags in help texts and comments': (files) => ({
    ...files,
    'client/main.go': files['client/main.go'].replace('"message to broadcast, or to send to -dest"', '"gossipAddr"'),
    'notes.go': 'package main\n\n// flag.String("nodeaddr", "", "")\nconst usage = "the client takes \'-msg\'"\n',
  }),
  'with comments in go.mod': (files) => ({
    ...files,
    'go.mod': '// require nothing\nmodule (\n\t"example.org/Peerster" // ours\n)\n\n  go 1.21\n',
  }),
  'with two modules': (files) => ({
    ...files,
    'go.mod': MODULE,
    'client/go.mod': MODULE.replace('Peerster', 'client'),
  }),
  vendored: (files) => ({
    ...files,
    'go.mod': `${MODULE}\nrequire ${codec} v1.0.11\n`,
    'codec.go': `package main\n\nimport "${codec}"\n\nvar _ = protobuf.Name\n`,
    'vendor/modules.txt': `# ${codec} v1.0.11\n## explicit\n${codec}\n`,
    [`vendor/${codec}/codec.go`]: 'package protobuf\n\nconst Name = "codec"\n',
  }),
  'with a Makefile': (files) => ({ ...files, 'go.mod': MODULE, Makefile: MAKEFILE }),
  'with CRLF line endings': (files) =>
    Object.fromEntries(Object.entries(files).map(([path, text]) => [path, text.replaceAll('\n', '\r\n')])),
  'with a Python client': ({ 'client/main.go': _go, ...files }) => ({
    ...files,
    'go.mod': MODULE,
    'client/client.py': PYTHON_CLIENT,
  }),
  'with GOPATH packages': (files) => ({
    ...files,
    'about/about.go': 'package about\n\nconst Name = "Ann"\n',
    'about.go': 'package main\n\nimport "github.com/ann/Peerster/about"\n\nvar _ = about.Name\n',
  }),
  'with files next to the executable': (files) => ({ ...files, 'directories.go': CREATE_DIRECTORY_SOURCE }),
  'with a fixed client port': withClientPort,
  'with a fixed web port': (files) => ({ ...files, 'web.go': WEB_SERVER_SOURCE }),
};
