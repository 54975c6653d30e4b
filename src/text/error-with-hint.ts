// An error that carries advice for the user.

/** An error with a longer explanation, such as causes or a link, that is printed below the one-line message. */
export class ErrorWithHint extends Error {
  constructor(
    message: string,
    readonly explanation: string,
  ) {
    super(message);
  }
}
