/** The frame around every page. @module */
import type { JSX } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { disconnectedRequests } from "../api/client.ts";
import { useGet } from "../api/hooks.ts";
import { signOutAndRevoke } from "../api/refresh.ts";
import { apiPath, type KubeObject, NAMESPACES } from "../api/resources.ts";
import { session } from "../api/session.ts";
import { Empty, Icon, Loading, PageHeader } from "../components/mod.ts";
import { defaultNamespace } from "../namespace.ts";
import { matchPath, navigate, useLocation, withQuery } from "../router.ts";
import { type Route, ROUTES } from "../routes.tsx";
import { SearchButton } from "../search/search_dialog.tsx";
import { useStore } from "../store.ts";
import { Brand } from "./brand.tsx";
import { type Identity, loadIdentity, rememberNamespace } from "./identity.ts";
import { SignInPage } from "./sign_in.tsx";
import { ThemeButton } from "./theme.tsx";

/** The first route of each section, which lists its objects. */
const SECTIONS = ROUTES.filter((route) => ROUTES.find(({ section }) => section === route.section) === route);

export function Shell(): JSX.Element {
  const { token, startedAt, notice } = useStore(session);
  return token ? <Frame key={startedAt} /> : <SignInPage notice={notice} />;
}

function Frame(): JSX.Element {
  const { pathname, searchParams } = useLocation();
  const [{ user, namespaces = [] }, setIdentity] = useState<Partial<Identity>>({});
  const route = ROUTES.find(({ path }) => matchPath(path, pathname));
  const list = SECTIONS.find(({ section }) => section === route?.section) ?? SECTIONS[0]!;
  const isDisconnected = useStore(disconnectedRequests) > 0;
  const main = useRef<HTMLElement>(null);
  // The choice of the last list page stays selected while the user looks at an object.
  const chosen = useRef("");
  if (route === list) chosen.current = searchParams.get("namespace") ?? "";
  const hrefOf = ({ path }: Route, namespace = chosen.current) =>
    namespace ? `${path}?namespace=${encodeURIComponent(namespace)}` : path;

  useLayoutEffect(() => {
    const abort = new AbortController();
    loadIdentity(abort.signal).then((identity) => {
      if (abort.signal.aborted) return;
      defaultNamespace.set(identity.namespace);
      setIdentity(identity);
    }, () => {});
    return () => abort.abort();
  }, []);
  // As after a page load, keyboard and screen reader users continue at the top of the new page.
  useEffect(() => void (user !== undefined && main.current?.focus({ preventScroll: true })), [pathname]);

  function chooseNamespace(namespace: string): void {
    rememberNamespace(user ?? "", namespace);
    navigate(route === list ? withQuery({ namespace }) : hrefOf(list, namespace));
  }
  return (
    <div class={isDisconnected ? "shell disconnected" : "shell"}>
      <nav class="sidebar" aria-label="Main">
        <button type="button" class="skip-link" onClick={() => main.current?.focus()}>Skip to content</button>
        <Brand />
        {SECTIONS.map((item) => (
          <a
            key={item.path}
            class="nav-link"
            href={hrefOf(item)}
            aria-current={route && item === list ? "page" : undefined}
          >
            <Icon name={item.section} />
            {item.section}
          </a>
        ))}
      </nav>
      <header class="topbar">
        {user !== undefined && <SearchButton namespace={chosen.current} />}
        <NamespacePicker value={chosen.current} permitted={namespaces} onChange={chooseNamespace} />
        <span class="user muted truncate">{user}</span>
        <ThemeButton />
        <button type="button" onClick={signOutAndRevoke}>
          <Icon name="exit" />Sign out
        </button>
      </header>
      <main key={pathname} ref={main} tabIndex={0}>
        {isDisconnected && (
          <p class="banner tone-warn connection" role="alert">
            <Icon name="offline" />
            <span>
              <strong>Disconnected.</strong> This page may be out of date. It reconnects automatically.
            </span>
          </p>
        )}
        {user === undefined ? <Loading /> : <Page route={route} pathname={pathname} />}
      </main>
    </div>
  );
}

function Page({ route, pathname }: { route: Route | undefined; pathname: string }): JSX.Element {
  const [error] = useErrorBoundary(reportError);
  if (route && !error) return route.render(matchPath(route.path, pathname)!);
  return (
    <>
      <PageHeader title={error ? "Error" : "Not found"} />
      <Empty icon="warn" title={error ? `Cannot show this page: ${error}` : "There is no page at this address"}>
        <a href="/ui/">Go to the Fleet</a>
      </Empty>
    </>
  );
}

/** Selects the namespace of list pages. It takes free text, because a user may be unable to list namespaces. */
function NamespacePicker(
  { value, permitted, onChange }: { value: string; permitted: string[]; onChange(value: string): void },
): JSX.Element {
  const { data } = useGet<{ items: KubeObject[] }>(apiPath(NAMESPACES));
  const names = permitted.length > 0 ? permitted : data?.items.map(({ metadata }) => metadata.name) ?? [];
  return (
    <label class="namespace">
      Namespace
      <input
        key={value}
        list="namespaces"
        defaultValue={value}
        placeholder={defaultNamespace.get() || "All namespaces"}
        spellcheck={false}
        onChange={(event) => onChange(event.currentTarget.value.trim())}
      />
      <datalist id="namespaces">
        {names.map((name) => <option key={name} value={name} />)}
      </datalist>
    </label>
  );
}
