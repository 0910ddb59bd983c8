import type { LedgerPort } from "../../../ports/ledger-port.ts";

/** Discards reports. A repository that is named on the command line is only read. */
export const NO_REPORT_BRANCH: LedgerPort = {
  readFiles: async () => new Map(),
  commit: async () => undefined,
  close: async () => undefined,
};
