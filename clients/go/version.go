// This file contains the client's version, which `npm version` copies from package.json.

package peerster

// Version is the version of this package, and of the Peerster release that it belongs to.
const Version = "1.3.0"
