// An HTTP/2 proxy that forwards only the first call of each connection, and ends the connection with GOAWAY when a second
// call arrives. It prints its port.
//
// Usage: node recycling_proxy.mjs TARGET MODE. The mode selects what happens to the second call:
// - refuse: the GOAWAY reports that the proxy has not begun the call.
// - stop: the proxy refuses the call and stops listening, as a node does when it stops.
// - break: the proxy forwards the call, and closes the connection instead of responding.

import { connect, createServer } from 'node:http2';

const [target, mode] = process.argv.slice(2);
const upstream = connect(`http://${target}`);
const server = createServer();
const ignore = () => {};

server.on('session', (session) => {
  session.on('error', ignore).on('stream', (stream, headers) => {
    stream.on('error', ignore);
    const end = (lastStreamId) => {
      session.goaway(0, lastStreamId);
      setImmediate(() => session.destroy());
    };
    if (stream.id > 1 && mode === 'stop') server.close();
    if (stream.id > 1 && mode !== 'break') return end(1);
    const call = stream.pipe(upstream.request(headers)).on('error', ignore);
    call.on('response', (responseHeaders) => {
      if (stream.id > 1) return end(stream.id);
      stream.respond(responseHeaders, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      call.pipe(stream);
    });
  });
});
server.listen(0, '127.0.0.1', () => console.log(server.address().port));
