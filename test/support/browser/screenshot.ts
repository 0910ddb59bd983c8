// Takes the README's screenshot: runs the example, commits an upgrade, and captures the status
// page during the rollout.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../real/free-ports.ts";
import { eventually } from "../runner/eventually.ts";
import { launchChromium } from "../web/page-browser.ts";

const ROOT = join(import.meta.dirname, "../../..");

const browser = await launchChromium();
const folder = await mkdtemp(join(tmpdir(), "lockstep-screenshot-"));
const [pagePort, probesPort] = await freePorts(2);
const config = await readFile(join(ROOT, "agent.config.yaml"), "utf8");
await writeFile(
  join(folder, "agent.config.yaml"),
  config.replace(":8080", `:${pagePort}`).replace(":8081", `:${probesPort}`),
);
await cp(join(ROOT, "manifests-example"), join(folder, "manifests-example"), { recursive: true });

const agent = spawn(process.execPath, [join(ROOT, "dist/main.js"), "run"], { cwd: folder });
const agentExited = once(agent, "close");
let output = "";
for (const stream of [agent.stdout, agent.stderr]) {
  stream.setEncoding("utf8").on("data", (text: string) => {
    output += text;
  });
}

try {
  await eventually("in sync", () => output.includes("example: in sync"), { timeoutMs: 120_000 });
  const page = await browser.newPage({ viewport: { width: 1400, height: 510 } });
  await page.goto(`http://127.0.0.1:${pagePort}`);
  await commitUpgrade(join(folder, ".lockstep/repository"));
  await page.getByText("4 of 10 objects ready").first().waitFor();
  await page.screenshot({
    path: join(ROOT, "docs/images/status-page.png"),
    animations: "disabled",
  });
} finally {
  agent.kill();
  await Promise.all([agentExited, browser.close()]);
  await rm(folder, { recursive: true });
}

async function commitUpgrade(repository: string): Promise<void> {
  const files = await readdir(repository, { recursive: true });
  for (const file of files.filter((name) => name.endsWith(".yaml"))) {
    const text = await readFile(join(repository, file), "utf8");
    await writeFile(
      join(repository, file),
      text.replaceAll("8.19.2", "9.1.0").replaceAll("1.4.0", "1.5.0"),
    );
  }
  execFileSync("git", ["commit", "-qam", "Upgrade Elastic and the shop"], { cwd: repository });
}
