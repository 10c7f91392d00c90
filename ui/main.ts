import { h, render } from "preact";
import "./design/tokens.css";
import "./design/base.css";
import "./design/components.css";
import "./design/data.css";
import "./shell/shell.css";
import { Shell } from "./shell/shell.tsx";
import { createApp } from "./state/app.ts";
import { holdAttention } from "./state/live.ts";
import { finishSignIn } from "./state/sign-in.ts";

const app = createApp();
await finishSignIn(app);
const release = await holdAttention(app);
render(h(Shell, { app }), document.querySelector("#app") as HTMLElement);
release();
