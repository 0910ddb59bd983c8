import type { PageDocument } from "../../../src/core/report/page-document.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { objectStatus, stackStatus } from "../documents/status-builder.ts";
import { pageOf, pageStack } from "./page-builder.ts";

const TEAMS = "cart billing catalogue identity mail orders payments reviews search shipping".split(
  " ",
);
const COMPONENTS = ["api", "web", "worker"];

/**
 * A cluster of stacks with 20 objects each. Among the first 30, three are broken, one is rolling
 * out, one is suspended and one has a pull request.
 */
export function clusterPage(stackCount: number): PageDocument {
  const stacks = Array.from({ length: stackCount }, (_, index) => {
    // There are 30 distinct names. Later stacks repeat them with a numeric suffix.
    const repetition = Math.floor(index / 30);
    const name = `${TEAMS[index % 10]}-${COMPONENTS[Math.floor(index / 10) % 3]}${repetition === 0 ? "" : `-${repetition}`}`;
    const source = {
      url: "https://github.com/team/platform.git",
      branch: "main",
      path: `apps/${name}`,
    };
    return pageStack(statusOf(name), { source });
  });
  return pageOf(...stacks);
}

function statusOf(name: string): StackStatus {
  const version = { declared: "1.5.0", running: ["1.5.0"] };
  const server = objectStatus(`Deployment.apps/${name}/server`, { tier: 1, version });
  const settings = Array.from({ length: 19 }, (_, index) =>
    objectStatus(`ConfigMap/${name}/settings-${index}`),
  );
  const base = { name, objects: [...settings, server] };
  switch (name) {
    case "payments-api": {
      const message = 'Back-off pulling image "registry.example/payments:1.5.0": not found';
      const cause = { pod: "server-7d4b9-x2x8q", reason: "ImagePullBackOff", message };
      return stackStatus({ name, objects: [...settings, { ...server, phase: "Stalled", cause }] });
    }
    case "search-web": {
      const where = "apps/search-web/server.yaml:9:3";
      const problems = [{ where, what: "kind is missing", expected: "a kind such as Deployment" }];
      return stackStatus({ ...base, inSync: false, tip: "9f8e7d6c".repeat(5), problems });
    }
    case "mail-worker": {
      const refusals = [{ id: server.id, code: "quota", message: "exceeded quota: compute" }];
      return stackStatus({ ...base, inSync: false, refusals });
    }
    case "orders-web":
      return stackStatus({ name, objects: [...settings, { ...server, phase: "ApplyingChanges" }] });
    case "billing-worker":
      return stackStatus({
        ...base,
        suspended: { reason: "year-end freeze", until: "", since: "" },
      });
    case "reviews-api": {
      const url = "https://github.com/team/platform/pull/412";
      return stackStatus({ ...base, pullRequest: { number: 412, url, offered: 1 } });
    }
    default:
      return stackStatus(base);
  }
}
