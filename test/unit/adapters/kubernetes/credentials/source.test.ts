import { expect, test } from "vitest";
import {
  chooseCredentials,
  type KubeconfigLocations,
} from "../../../../../src/adapters/kubernetes/credentials/credentials.ts";
import type { ClusterConfig } from "../../../../../src/core/config/agent-config.ts";

const LOCATIONS: KubeconfigLocations = {
  configFolder: "/etc/lockstep",
  environment: undefined,
  home: "/home/ada",
  embedded: undefined,
};

/** Formats the chosen credentials as `in-cluster` or `<files> [@ <context>]`. */
function formatChosenCredentials(
  cluster: Partial<ClusterConfig>,
  locations: Partial<KubeconfigLocations>,
): string {
  const chosen = chooseCredentials(
    {
      name: "demo",
      connect: "kubeconfig",
      kubeconfig: undefined,
      context: undefined,
      embedded: { listen: { host: "127.0.0.1", port: 0 }, podStartMs: 0 },
      ...cluster,
    },
    { ...LOCATIONS, ...locations },
  );
  if (chosen.kind === "in-cluster") return chosen.kind;
  return [chosen.files.join(" "), chosen.context ?? ""].join(" @ ").replace(/ @ $/, "");
}

test.each<{
  title: string;
  cluster: Partial<ClusterConfig>;
  locations?: Partial<KubeconfigLocations>;
  expected: string;
}>([
  { title: "no setting", cluster: {}, expected: "/home/ada/.kube/config" },
  {
    title: "$KUBECONFIG",
    cluster: {},
    locations: { environment: "/a:/b:" },
    expected: "/a /b",
  },
  {
    title: "an empty $KUBECONFIG",
    cluster: {},
    locations: { environment: "" },
    expected: "/home/ada/.kube/config",
  },
  {
    title: "cluster.kubeconfig overrides $KUBECONFIG",
    cluster: { kubeconfig: "./kubeconfig", context: "staging" },
    locations: { environment: "/a" },
    expected: "/etc/lockstep/kubeconfig @ staging",
  },
  { title: "connect: in-cluster", cluster: { connect: "in-cluster" }, expected: "in-cluster" },
  {
    title: "connect: embedded ignores $KUBECONFIG",
    cluster: { connect: "embedded" },
    locations: { embedded: "/home/ada/.lockstep/kubeconfig", environment: "/a" },
    expected: "/home/ada/.lockstep/kubeconfig",
  },
])("$title → $expected", ({ cluster, locations = {}, expected }) => {
  expect(formatChosenCredentials(cluster, locations)).toBe(expected);
});
