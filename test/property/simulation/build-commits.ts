import { type Commit, commitOf, firstSpec, recommit } from "./commit.ts";
import type { DesiredSpec, SimEdge } from "./desired-spec.ts";
import type { SimEnvironment } from "./environment.ts";

/**
 * The next commit of a team whose tags have no order. It releases a new build, returns to builds that
 * ran before, or changes only configuration, for all objects or some of them.
 */
export function drawBuildCommit(environment: SimEnvironment, isHealthy: boolean): Commit {
  const { appliedBuilds, commits, random, server } = environment;
  const identities = server.objects.map(({ identity }) => identity);
  const roll = random.int(10);
  const isForAll = random.chance(0.75);
  const stepsBack = 1 + random.int(2);
  const specs = server.objects.map((object): DesiredSpec => {
    const before = commits.at(-1)?.specs[object.identity.index];
    if (before === undefined) {
      const spec = firstSpec(random, object.identity);
      return { ...spec, version: 1, edges: spec.edges.map(withoutRange) };
    }
    const spec = { ...before, neverGetsReady: !isHealthy && random.chance(0.1) };
    if (!isForAll && random.chance(0.5)) return spec;
    if (roll < 4) return { ...spec, version: commits.length + 1 };
    if (roll < 5) return { ...spec, config: spec.config + 1 };
    // One in five of the returns is the revert of a revert.
    const builds = appliedBuilds(object).filter((each) => each < spec.version === roll < 9);
    return { ...spec, version: builds.at(-stepsBack) ?? builds.at(-1) ?? spec.version };
  });
  return recommit(commitOf(identities, specs), commits.length, "change");
}

function withoutRange(edge: SimEdge): SimEdge {
  return edge.gate === "range" ? { ...edge, gate: "rolled-out" } : edge;
}
