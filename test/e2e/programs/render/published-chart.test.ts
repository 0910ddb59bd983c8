import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { startChartRepository } from "../../../support/network/chart-repository.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  openRenderStack,
  packageChart,
} from "../../../support/stack/render-stack.ts";

/** Publishes the files as version 1.0.0, and opens a stack that asks for `versionRange`. */
async function openPublished(files: Files, versionRange: string) {
  const repository = await startChartRepository();
  await repository.publish(files, "1.0.0");
  const helm = {
    chart: { repository: repository.url, name: "words", version: versionRange },
    valuesFiles: ["/common.yaml", "values.yaml"],
  };
  return { repository, ...(await openRenderStack({ config: { helm } })) };
}

const VALUES = { "common.yaml": "greeting: hi\n", "app/values.yaml": "" };

test("renders the chart with its dependencies, its values files and the manifests beside them", async () => {
  const { render } = await openPublished(
    {
      ...chart("chart", "words", { kubeVersion: "<1.30.0" }),
      // In an archive, this rule does not hide the dependency's template.
      "chart/.helmignore": "charts/db/templates/map.yaml\n",
      "chart/charts/db-1.0.0.tgz": await packageChart("db"),
    },
    "1.x",
  );
  const { files, errors, objects } = await render({ ...VALUES, "app/a.yaml": configMap("plain") });
  expect(errors).toEqual([]);
  expect(objects).toMatchObject([
    { metadata: { name: "shop-db" } },
    { metadata: { name: "shop-words" }, data: { value: "hi" } },
    { metadata: { name: "plain" } },
  ]);
  expect(files.map(({ path }) => path)).toContain("helm.chart/templates/map.yaml");
});

test("an unpublished version is an error, and files in Git may not download from the configured chart's host", async () => {
  const { render, repository } = await openPublished(chart("chart", "words"), "2.x");
  const helmCharts = [{ name: "words", repo: repository.url, version: "1.0.0" }];
  const { errors } = await render({
    ...VALUES,
    "app/extra/kustomization.yaml": stringify({ helmCharts }),
  });
  expect(errors).toEqual([
    expect.stringContaining("are not allowed"),
    expect.stringMatching(/^helm.chart: .*does not list words 2.x/),
  ]);
});

test("a child stack's chart needs its host in source.allowHosts", async () => {
  const repository = await startChartRepository();
  await repository.publish(chart("chart", "words"), "1.0.0");
  const config = {
    helm: { chart: { repository: repository.url, name: "words", version: "1.0.0" } },
  };
  async function renderWith(allowHosts: readonly string[]) {
    const workDir = join(await folderWith({}), "child");
    const { render } = await openRenderStack({
      config,
      workDir,
      isChild: true,
      source: { allowHosts },
    });
    return (await render(VALUES)).errors;
  }
  expect(await renderWith([])).toEqual([expect.stringContaining("are not allowed")]);
  expect(await renderWith([new URL(repository.url).host])).toEqual([]);
});

test("children share a download only if they have the same allowed hosts and credentials", async () => {
  const repository = await startChartRepository();
  await repository.publish(chart("chart", "words"), "1.0.0");
  const { host } = new URL(repository.url);
  const stacksFolder = await folderWith({});
  async function renderChild(name: string, source: object) {
    const helm = { chart: { repository: repository.url, name: "words", version: "1.0.0" } };
    const workDir = join(stacksFolder, name);
    const { render } = await openRenderStack({ config: { helm }, workDir, isChild: true, source });
    return (await render(VALUES)).errors;
  }
  expect(await renderChild("a", { allowHosts: [host] })).toEqual([]);
  repository.isDown = true;
  expect(await renderChild("b", { allowHosts: [host] })).toEqual([]);
  await expect(renderChild("c", { allowHosts: [host, "charts.example"] })).rejects.toThrow("503");
});
