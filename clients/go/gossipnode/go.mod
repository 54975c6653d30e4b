module github.com/peerster/peerster/clients/go/gossipnode

go 1.27
