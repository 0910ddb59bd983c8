import { z } from "zod";
import { parseJson } from "../../model/object/json.ts";
import type { ReadonlyOutput } from "../../model/values/schema-types.ts";

const loginsSchema = z.object({
  /** The revision that was examined. At first, it is only its commit. */
  at: z.string(),
  /** Absent until that revision has been rendered. */
  repositories: z.array(z.string()).exactOptional(),
});

/** The unlisted repositories for which a tenant keeps the agent's credentials, because its revision uses them. */
export type StoredLogins = ReadonlyOutput<typeof loginsSchema>;

export function parseLogins(text = ""): StoredLogins | undefined {
  return loginsSchema.safeParse(parseJson(text)).data;
}
