// A worker needs about as long to start and connect as the application needs to load, so this script starts it first.
// It also asks the question of `useAttention`, which every page needs. The hub keeps the answer for a few seconds.
if (window.SharedWorker) {
  const { port } = new SharedWorker("/ui/assets/{worker}");
  const token = localStorage.getItem("drover.token") ?? "";
  const question = { path: "/v1/attention?region=*&deadline=2s", token, mode: "live" };
  port.postMessage({ kind: "watch", id: 1, question });
  port.postMessage({ kind: "leaving" });
}
