/** The change of a stack's state that ends the request of `lockstep sync`. */
export const NO_SYNC_REQUEST = {
  requestedSync: undefined,
  requestedPrune: undefined,
  approvedContent: undefined,
};
