import { startFilters } from "./filter-objects.ts";
import { watchEvents } from "./follow-events.ts";
import { keepAges } from "./keep-ages.ts";
import { patchMain } from "./patch-element.ts";
import { startEdges } from "./show-edges.ts";

function start(): void {
  const main = document.querySelector("main");
  const connection = document.getElementById("connection");
  if (main === null || connection === null) return;
  const ages = keepAges(Number(document.body.dataset["now"]));
  const redrawEdges = startEdges(main);
  const applyFilters = startFilters(main);
  watchEvents({
    knownId: document.body.dataset["frame"] ?? "",
    connection,
    onBeat: (nowMs) => {
      ages.setNow(nowMs);
    },
    onFrame: ({ title, main: next, nowMs }) => {
      document.title = title;
      ages.setNow(nowMs);
      patchMain(main, next);
      ages.tick();
      applyFilters();
      redrawEdges();
    },
  });
}

start();
