import { kubectl } from "./kubectl.ts";

/** Runs kubectl as a user, and throws if it fails. */
export async function runKubectl(
  args: readonly string[],
  options: Parameters<typeof kubectl>[1] = {},
): Promise<string> {
  const { code, stdout, stderr } = await kubectl(args, options);
  if (code !== 0) throw new Error(`kubectl ${args.join(" ")}: ${stderr}`);
  return stdout;
}
