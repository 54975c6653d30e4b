// Script of the sandboxed iframe that starts the worker for a custom strategy. The iframe has an opaque origin and no
// network access, and the worker inherits both restrictions.
addEventListener('message', ({ data: { program, challenge }, ports: [port] }) => {
  const worker = new Worker(URL.createObjectURL(program as Blob));
  // Report uncaught errors in the strategy. Only this event provides their line number.
  worker.addEventListener('error', (event) => {
    event.preventDefault();
    const { message = 'the browser could not load the strategy', lineno } = event as Partial<ErrorEvent>;
    parent.postMessage({ message: message.replace('Uncaught ', ''), line: lineno || undefined }, '*');
  });
  worker.postMessage(challenge, [port as MessagePort]);
});
