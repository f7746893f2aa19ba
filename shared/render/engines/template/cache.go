package template

import (
	"text/template/parse"

	"convoy.kumodo.io/engines/parsed"
)

// parseCached replaces parse.Parse. All renders have the same delimiters and function names, and none modifies a tree.
func parseCached(name, text, left, right string, functions ...map[string]any) (map[string]*parse.Tree, error) {
	return parsed.Get(name, text, func() (map[string]*parse.Tree, error) {
		return parse.Parse(name, text, left, right, functions...)
	})
}
