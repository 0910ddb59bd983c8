import { readFile } from "node:fs/promises";
import { parse } from "yaml";
import { z } from "zod";

/** The addresses that a history uses. A player replaces them with those of its servers. */
export const GIT_URL = "https://git.example";
export const CHARTS_URL = "https://charts.example";

const files = z.record(z.string(), z.string());
const texts = z.array(z.string()).default([]);
/** Each command is a list of arguments, or one text without quoting. */
const commands = z
  .array(z.union([z.array(z.string()), z.string().transform((line) => line.split(" "))]))
  .default([]);

/** The parts of a step happen in this order. */
const stepSchema = z.strictObject({
  name: z.string(),
  /** Packages one of the history's `charts`. */
  publish: z
    .array(z.strictObject({ chart: z.string(), version: z.string(), appVersion: z.string() }))
    .default([]),
  repository: z.string().default("fleet"),
  /** These four make one commit. `move` and `remove` also take folders. */
  move: files.default({}),
  remove: texts,
  write: files.default({}),
  replace: z.record(z.string(), files).default({}),
  tag: z.string().optional(),
  kubectl: commands,
  /** A manual sync of an Application. */
  sync: z.strictObject({ application: z.string(), prune: z.boolean().default(false) }).optional(),
  /** What a user does in different ways: arguments of kubectl for the tool, and of `lockstep`. */
  tool: commands,
  lockstep: commands,
  /** Objects whose order of writing is compared, as `deployments/shop/web`. */
  order: texts,
  /** The differences that begin here on purpose, by their code in `lockstep switch --dry-run`. */
  announced: z.record(z.string(), z.array(z.string())).default({}),
});
export type Step = z.output<typeof stepSchema>;

const historySchema = z.strictObject({
  tool: z.enum(["flux", "argocd"]),
  /** The folder that Flux follows. */
  path: z.string().optional(),
  /** The tool's objects that are applied by hand after the first step's commit. */
  roots: z.string(),
  charts: z.record(z.string(), files).default({}),
  /** More kinds to compare, as `networking.k8s.io/v1 Ingress`. */
  kinds: texts,
  /** Secrets with generated values, of which only the changes are compared. */
  random: texts,
  steps: z.array(stepSchema),
});
export type History = z.output<typeof historySchema> & {
  readonly generatedNames: readonly string[];
};

export async function readHistory(path: string): Promise<History> {
  const text = await readFile(path, "utf8");
  const generatedNames = text.match(/(?<=generateName: )[\w-]+/g) ?? [];
  return { ...historySchema.parse(parse(text)), generatedNames };
}

/** Each tool completes a `generateName` in its own way, so such a name is compared by its prefix. */
export function stableName({ generatedNames }: History, name: string): string {
  return generatedNames.find((prefix) => name.startsWith(prefix)) ?? name;
}
