import { countText } from "../../core/model/base/text.ts";
import type { Command } from "../arguments/command.ts";

/** `undefined` for a command that runs until it is stopped, or narrates its own steps. */
const ACTIVITIES: Readonly<
  Record<Exclude<Command, { readonly text: string }>["name"], string | undefined>
> = {
  adopt: "Comparing the cluster with Git",
  blame: "Reading the object",
  check: "Checking the setup",
  cluster: undefined,
  consumers: "Looking for consumers",
  demo: undefined,
  disown: "Removing the owner references",
  drift: "Looking for drift",
  explain: "Looking it up",
  fleet: "Reading the clusters' reports",
  graph: "Reading the manifests",
  history: "Reading the history",
  fetch: "Fetching",
  hotfix: "Updating the hot-fix",
  init: "Reading the repository",
  install: "Generating the manifests",
  login: "Waiting for the login",
  logout: "Logging out",
  plan: "Comparing the cluster with Git",
  release: "Ending the management of the objects",
  restart: "Requesting the restart",
  restore: "Restoring the backup",
  resume: "Resuming",
  retry: "Requesting the retry",
  promote: "Comparing the versions",
  rollback: "Working on the rollback",
  run: undefined,
  status: "Reading the status",
  suspend: "Suspending",
  switch: "Working on the switch",
  sync: "Syncing",
  validate: "Validating",
  wait: "Waiting for the rollout",
};

/**
 * The text of a command's spinner, if it has one.
 * @param foundStacks Grows while the command searches Git for child stacks.
 */
export function findActivity(
  command: Exclude<Command, { readonly text: string }>,
  foundStacks: ReadonlySet<string>,
): (() => string) | undefined {
  const activity = ACTIVITIES[command.name];
  const isServing = command.name === "fleet" && command.port !== undefined;
  if (activity === undefined || isServing || command.isWatching === true) return undefined;
  return () =>
    foundStacks.size > 1 ? `${activity}: ${countText(foundStacks.size, "stack")} found` : activity;
}
