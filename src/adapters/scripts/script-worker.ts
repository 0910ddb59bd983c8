// The entry point of a worker thread. The pool calls these functions by name.

import type { ScriptPort } from "../../ports/script-port.ts";
import { Interpreters } from "./interpreters.ts";

const interpreters = new Interpreters();

export const run: ScriptPort["run"] = interpreters.run.bind(interpreters);
export const findError: ScriptPort["findError"] = interpreters.findError.bind(interpreters);
