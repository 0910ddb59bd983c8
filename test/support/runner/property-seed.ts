import { configureGlobal } from "fast-check";

// Runs before every test file. With a fixed seed, a property fails only because the code changed.
// oxlint-disable-next-line node/no-process-env -- the command line reaches the workers only through the environment
const seed = Number(process.env["LOCKSTEP_PROPERTY_SEED"] ?? "1");
if (!Number.isInteger(seed)) throw new Error("LOCKSTEP_PROPERTY_SEED must be an integer");
configureGlobal({ seed });
