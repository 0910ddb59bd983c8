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
function brief(cluster: Partial<ClusterConfig>, places: Partial<KubeconfigLocations>): string {
  const chosen = chooseCredentials(
    {
      name: "demo",
      connect: "kubeconfig",
      kubeconfig: undefined,
      context: undefined,
      embedded: { listen: { host: "127.0.0.1", port: 0 }, podStartMs: 0 },
      ...cluster,
    },
    { ...LOCATIONS, ...places },
  );
  if (chosen.kind === "in-cluster") return chosen.kind;
  return [chosen.files.join(" "), chosen.context ?? ""].join(" @ ").replace(/ @ $/, "");
}

test.each<{
  title: string;
  cluster: Partial<ClusterConfig>;
  places?: Partial<KubeconfigLocations>;
  chosen: string;
}>([
  { title: "no setting", cluster: {}, chosen: "/home/ada/.kube/config" },
  {
    title: "$KUBECONFIG",
    cluster: {},
    places: { environment: "/a:/b:" },
    chosen: "/a /b",
  },
  {
    title: "an empty $KUBECONFIG",
    cluster: {},
    places: { environment: "" },
    chosen: "/home/ada/.kube/config",
  },
  {
    title: "cluster.kubeconfig overrides $KUBECONFIG",
    cluster: { kubeconfig: "./kubeconfig", context: "staging" },
    places: { environment: "/a" },
    chosen: "/etc/lockstep/kubeconfig @ staging",
  },
  { title: "connect: in-cluster", cluster: { connect: "in-cluster" }, chosen: "in-cluster" },
  {
    title: "connect: embedded ignores $KUBECONFIG",
    cluster: { connect: "embedded" },
    places: { embedded: "/home/ada/.lockstep/kubeconfig", environment: "/a" },
    chosen: "/home/ada/.lockstep/kubeconfig",
  },
])("$title → $expected", ({ cluster, places = {}, chosen }) => {
  expect(brief(cluster, places)).toBe(chosen);
});
