// Package parsed caches the parsed templates and default values of the latest chart. Parsing takes half of a render,
// and a chart is often rendered many times in a row: for each cluster, and again after its lookups.
//
// A render holds the same data anyway. A cache of several charts would raise the memory of a worker.
package parsed

// These limit the text whose results are cached. A larger file is usually a CRD with few actions, which parses quickly.
const (
	maxSourceBytes = 1 << 20
	maxFileBytes   = 256 << 10
)

type entry struct {
	source string
	result any
}

var (
	chart       string
	entries     = map[string]entry{}
	sourceBytes int
)

// Select empties the cache, unless it is for the chart with this ID.
func Select(id string) {
	if id != chart {
		chart, entries, sourceBytes = id, map[string]entry{}, 0
	}
}

// Get returns the result of parse, which may depend only on the name and the source. Do not modify the result.
func Get[T any](name, source string, parse func() (T, error)) (T, error) {
	known := entries[name]
	if result, ok := known.result.(T); ok && known.source == source {
		return result, nil
	}
	result, err := parse()
	size := sourceBytes + len(source) - len(known.source)
	if known.result == nil {
		size += len(name)
	}
	if err == nil && len(source) <= maxFileBytes && size <= maxSourceBytes {
		entries[name], sourceBytes = entry{source, result}, size
	}
	return result, err
}
