module github.com/peerster/peerster/examples/node

go 1.27

require github.com/peerster/peerster/clients/go/gossipnode v0.0.0

replace github.com/peerster/peerster/clients/go/gossipnode => ../../clients/go/gossipnode
