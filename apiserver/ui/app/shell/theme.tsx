/** Switches between the light and the dark theme. Until the user chooses, the system's setting applies. @module */
import type { JSX } from "preact";
import { Icon } from "../components/mod.ts";

const { dataset } = document.documentElement;

export function restoreTheme(): void {
  dataset.theme = localStorage.getItem("theme") ?? "system";
}

function toggleTheme(): void {
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const opposite = system === "dark" ? "light" : "dark";
  localStorage.setItem("theme", dataset.theme === opposite ? "system" : opposite);
  restoreTheme();
}

export function ThemeButton(): JSX.Element {
  return (
    <button type="button" onClick={toggleTheme} title="Switch between light and dark">
      <Icon name="theme" />
      Theme
    </button>
  );
}
