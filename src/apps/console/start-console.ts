/** Starts a console: the backend, its routes and the HTTP server. */
import { loadBundle } from "../../base/io/node/compiled-code.ts";
import { Backend, type BackendOptions } from "./backend.ts";
import { type Assets, type RunningConsole, serve } from "./http/http-server.ts";
import { routesOf } from "./routes.ts";

export interface ConsoleOptions extends BackendOptions {
  readonly port: number;
  /** The page's static files. Default: those in `console-assets.cjs`, next to the running program's bundle. */
  readonly assets?: Assets;
}

/** Starts the console. Throws ToolError if the port is unavailable. */
export async function startConsole(options: ConsoleOptions): Promise<RunningConsole> {
  const { port, assets = loadBundle(new URL("console-assets.cjs", import.meta.url)).run() as Assets } = options;
  const backend = new Backend(options);
  const server = await serve({ port, assets, routes: routesOf(backend) });
  return { url: server.url, close: () => server.close().then(() => backend.close()) };
}
