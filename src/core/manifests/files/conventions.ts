import type { ToolName } from "../../catalogue/delivery/tool-names.ts";
import type { Warning } from "../manifest.ts";

/** A file that another tool would not apply. */
export interface Exclusion {
  readonly tool: ToolName;
  /** Names the tool and its rule, for a message. */
  readonly rule: string;
}

export function exclusionWarning(
  path: string,
  { tool, rule }: Exclusion,
  conventions: ToolName | undefined,
): Warning {
  const setting = conventions === undefined ? ` or set source.conventions: ${tool}` : "";
  return {
    where: path,
    what: `the file is applied, although ${rule} excludes it; to skip it and prune its objects, list it in .lockstepignore${setting}`,
  };
}
