import { EDITION } from "../../../src/core/plan/inventory/stored-upgrade.ts";

/** Stops the agent, and leaves the state as a version with the rules of `edition` would have stored it. */
export async function stopEarlierVersion(agent, edition = 1) {
  await agent.uninstall();
  for (const { data = {} } of agent.cluster.objects.values()) {
    if (edition === 1) delete data.upgrade;
    if (data.upgrade) data.upgrade = JSON.stringify({ ...JSON.parse(data.upgrade), edition });
  }
}

/** Starts the agent, and returns its writes to the applications. */
export async function start(agent, settings = {}) {
  const writes = [];
  agent.cluster.onRequest = (line) => {
    if (/^(?:apply|create|delete) \S+\/shop\//.test(line)) writes.push(line);
  };
  await agent.install({ prod: { ...agent.prod, ...settings } });
  return writes;
}

/**
 * Upgrades from the first edition to an agent that reads the running commit as if it had the changes
 * `reading`. The commit `meanwhile` is pushed while no agent runs.
 */
export async function upgrade(agent, reading, meanwhile = {}) {
  await prepareUpgrade(agent, reading, meanwhile);
  return start(agent);
}

/** Like `upgrade`, from the edition before the current one. */
export async function upgradeFromPrevious(agent, reading = {}, meanwhile?) {
  await prepareUpgrade(agent, reading, meanwhile, EDITION - 1);
  return start(agent);
}

/** Like `upgrade`, but starts no agent. Returns the commit that was running. */
export async function prepareUpgrade(agent, reading, meanwhile, edition = 1) {
  await stopEarlierVersion(agent, edition);
  const earlier = agent.repository("prod").tip;
  const commit = agent.commit(reading);
  for (const [key, object] of agent.cluster.objects) {
    agent.cluster.objects.set(key, JSON.parse(JSON.stringify(object).replaceAll(earlier, commit)));
  }
  if (meanwhile !== undefined) agent.commit(meanwhile);
  return commit;
}

export function heldIn(agent, stack) {
  const { objects, orphans } = agent.statusOf(stack);
  return [
    ...objects.filter(({ blockers }) => blockers[0]?.reason === "HeldAfterUpgrade"),
    ...orphans.filter(({ why }) => why?.code === "UpgradeHold"),
  ].map(({ id }) => id);
}
