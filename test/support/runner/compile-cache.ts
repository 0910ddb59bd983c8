import { join } from "node:path";

/**
 * Makes Node.js keep stripped types and bytecode, which saves a fifth of the CPU time of a short command. An entry is
 * tied to its file's path and content, so worktrees may share the folder.
 */
export const COMPILE_CACHE_ENV = {
  NODE_COMPILE_CACHE: join(import.meta.dirname, "../../../node_modules/.cache/lockstep-compiled"),
};
