// The script of the frame in which strategies run. The frame has no origin and may connect to nothing, and what it starts inherits that.
addEventListener('message', ({ data: { program, challenge }, ports: [port] }) => {
  const worker = new Worker(URL.createObjectURL(program as Blob));
  // Mistakes by which the strategy cannot even be read: only this event knows their line.
  worker.addEventListener('error', (event) => {
    event.preventDefault();
    parent.postMessage({ message: event.message.replace('Uncaught ', ''), line: event.lineno }, '*');
  });
  worker.postMessage(challenge, [port as MessagePort]);
});
