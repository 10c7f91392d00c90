import { signal } from "@preact/signals";

/** Holds the address of the tab, and follows links within the UI without loading the page again. */
export class Router {
  readonly url = signal(new URL(location.href));

  constructor() {
    addEventListener("popstate", () => (this.url.value = new URL(location.href)));
    addEventListener("click", (event) => {
      const link = event.target instanceof Element ? event.target.closest("a") : null;
      const isPlain = !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey || event.defaultPrevented);
      if (!isPlain || !link?.getAttribute("href")?.startsWith("/ui/")) return;
      event.preventDefault();
      this.go(link.href);
    });
  }

  parameter(name: string): string {
    return this.url.value.searchParams.get(name) ?? "";
  }

  go(href: string): void {
    if (new URL(href, location.href).href !== location.href) history.pushState(null, "", href);
    this.url.value = new URL(location.href);
    scrollTo(0, 0);
  }

  /** Changes the query without adding to the history. An empty value removes its parameter. */
  set(parameters: Readonly<Record<string, string>>): void {
    const url = new URL(location.href);
    for (const [name, value] of Object.entries(parameters)) {
      if (value === "") url.searchParams.delete(name);
      else url.searchParams.set(name, value);
    }
    history.replaceState(null, "", url);
    this.url.value = url;
  }
}
