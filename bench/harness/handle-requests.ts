type Handlers<T> = { readonly [K in keyof T]: (params: never) => unknown };

/**
 * Serves the requests that the parent process sends with `Worker.call`. This process exits when the parent disconnects.
 */
export function handleRequests<T extends Handlers<T>>(handlers: T): void {
  process.on('message', ({ method, params }: { method: keyof T & string; params: never }) => {
    const reply = async (): Promise<unknown> => handlers[method](params);
    reply().then(
      (value) => process.send?.({ value: value ?? null }),
      (error: unknown) =>
        process.send?.({ error: error instanceof Error ? (error.stack ?? error.message) : String(error) }),
    );
  });
  process.on('disconnect', () => process.exit());
}
