/** The components that the pages share. @module */
export * from "./badge.tsx";
export * from "./filter.tsx";
export * from "./icon.tsx";
export * from "./name_link.tsx";
export * from "./page_header.tsx";
export * from "./sorting.tsx";
export * from "./states.tsx";
export * from "./table.tsx";
export * from "./virtual_list.tsx";
