/** Block store callbacks for tests. Any store failure is rethrown. */
export const OWNER = {
  onRoom: () => {},
  onFailure: (error: Error) => {
    throw error;
  },
};
