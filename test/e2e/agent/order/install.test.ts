import { expect, test } from "vitest";
import { auditMark, auditSince } from "../../../support/cluster/audit-log.ts";
import type { ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { rollOut } from "../../../support/rollout/elastic-operator.ts";
import { setElasticStatus } from "../../../support/rollout/elastic-status.ts";
import { createNewProduct, type NewProduct } from "../../../support/rollout/new-product.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { passUntil, runPasses } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

const asAdminBecause = "the agent must create the namespace, but generated Roles need it to exist";

describeReal("the first install", () => {
  test("CRDs and the namespace are created first, and dependents wait for their target's version", async () => {
    const stack = await openTestStack({ asAdminBecause });
    // Two CRDs, a namespace and five objects in it. `ORDERED_PAIRS` below names them.
    const product = createNewProduct("1.4.0");
    const { database, app, es, kibana } = product;
    const mark = await auditMark();
    await stack.commit(product.files);
    await passUntil(
      stack,
      "the objects without a version gate exist",
      // `writes` counts the stack's writes over all passes so far.
      ({ writes }) => writes === 6,
    );
    await runPasses(stack, 5);
    expect(await pairsWrittenInOrder(mark, product)).toEqual([
      "namespace, settings",
      "namespace, logs",
      "namespace, db",
      "databases, db",
    ]);

    // One status has a version but an old generation, and the other has no version.
    await setElasticStatus(admin(), database, { version: "1.4.0", observedGeneration: 0 });
    await setElasticStatus(admin(), es, { health: "green", observedGeneration: 1 });
    await untilWatchDelivers(stack, database, es);
    await runPasses(stack, 5);
    expect([await exists(app), await exists(kibana)]).toEqual([false, false]);

    await rollOut(database);
    await passUntil(stack, "the app exists", ({ writes }) => writes === 7);
    expect([await exists(app), await exists(kibana)]).toEqual([true, false]);
    await rollOut(es);
    await passUntil(stack, "Kibana exists", ({ writes }) => writes === 8);
    await rollOut(app);
    await rollOut(kibana);
    await passUntil(stack, "in sync", (status) => status.inSync);
  });

  test("a running agent installs everything, and sends no request for a kind or namespace that is still missing", async () => {
    const stack = await openTestStack({ asAdminBecause });
    const product = createNewProduct("1.4.0");
    const mark = await auditMark();
    await stack.commit(product.files);
    stack.start();
    for (const target of [product.database, product.es, product.app, product.kibana]) {
      await eventually(`${target.kind} exists`, async () => exists(target));
      await rollOut(target);
    }
    await stack.until("in sync", (status) => status.inSync);
    expect(await pairsWrittenInOrder(mark, product)).toEqual([
      "namespace, settings",
      "namespace, logs",
      "namespace, db",
      "databases, db",
      "namespace, web",
      "apps, web",
      "db status, web",
      "namespace, ui",
      "logs status, ui",
    ]);
    const requests = await auditSince(mark, { user: stack.user.name });
    const failedRequests = requests.filter((each) => each.verb === "patch" && each.code >= 400);
    expect(failedRequests.filter((each) => each.namespace !== stack.agentNamespace)).toEqual([]);
  });
});

/**
 * The entries of `ORDERED_PAIRS` whose two writes have happened in that order, such as
 * `namespace, db`.
 */
async function pairsWrittenInOrder(mark: number, product: NewProduct): Promise<readonly string[]> {
  const written = await auditSince(mark, { isWrite: true });
  const names: Readonly<Record<string, string>> = {
    [product.namespace]: "namespace",
    [`databases.${product.group}`]: "databases",
    [`apps.${product.group}`]: "apps",
  };
  const order = written
    .filter((each) => ["", product.namespace].includes(each.namespace) || each.name in names)
    .map(({ name, subresource }) => `${names[name] ?? name} ${subresource}`.trimEnd());
  return ORDERED_PAIRS.filter(([first, second]) => {
    const [firstIndex, secondIndex] = [order.indexOf(first), order.indexOf(second)];
    return firstIndex >= 0 && firstIndex < secondIndex;
  }).map((pair) => pair.join(", "));
}

/**
 * Writes that must happen in this order, by object name. `databases` and `apps` are the CRDs, and
 * `db status` is a status update of `db`. `settings` is a ConfigMap, `logs` the Elasticsearch, `ui` the
 * Kibana, and `web` the App.
 */
const ORDERED_PAIRS = [
  ["namespace", "settings"],
  ["namespace", "logs"],
  ["namespace", "db"],
  ["databases", "db"],
  ["namespace", "web"],
  ["apps", "web"],
  ["db status", "web"],
  ["namespace", "ui"],
  ["logs status", "ui"],
] as const;

async function exists(target: ObjectAddress): Promise<boolean> {
  // The request fails while the kind is not served yet.
  return (
    (await admin()
      .find(target)
      .catch(() => undefined)) !== undefined
  );
}
