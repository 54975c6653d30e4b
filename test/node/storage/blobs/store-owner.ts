/** What a block store reports to. Throws what fails. */
export const OWNER = {
  onRoom: () => {},
  onFailure: (error: Error) => {
    throw error;
  },
};
