/** Block store callbacks for tests. Any store failure is rethrown. */
export const STORE_CALLBACKS = {
  onDrain: () => {},
  onFailure: (error: Error) => {
    throw error;
  },
};
