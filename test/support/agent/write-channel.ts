import { channel } from "node:diagnostics_channel";

/** The in-memory clusters publish each write that they accept here, as `{ verb, key, content }`. */
export const WRITE_CHANNEL = channel("lockstep.test.write");
