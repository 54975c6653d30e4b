type Answers<T> = { readonly [K in keyof T]: (facts: never) => unknown };

/**
 * Serves the requests that the parent process sends with `Worker.call`. This process exits when the parent disconnects.
 */
export function answer<T extends Answers<T>>(answers: T): void {
  process.on('message', ({ question, facts }: { question: keyof T & string; facts: never }) => {
    const reply = async (): Promise<unknown> => answers[question](facts);
    reply().then(
      (value) => process.send?.({ value: value ?? null }),
      (error: unknown) =>
        process.send?.({ error: error instanceof Error ? (error.stack ?? error.message) : String(error) }),
    );
  });
  process.on('disconnect', () => process.exit());
}
