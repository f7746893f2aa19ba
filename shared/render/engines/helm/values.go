package helm

import (
	"bytes"
	"regexp"

	"convoy.kumodo.io/engines/wire"
	"helm.sh/helm/v4/pkg/chart/loader/archive"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
)

var (
	defaultsPath  = regexp.MustCompile(`^(charts/[^/_.][^/]*/)*values\.yaml$`)
	packagePath   = regexp.MustCompile(`^(charts/[^/_.][^/]*/)*charts/[^/_.][^/]*\.tgz$`)
	documentStart = regexp.MustCompile(`(?m)^---`)
)

type values struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// invalidValues is a values file that Helm cannot parse. The host words the message.
type invalidValues struct {
	file wire.File
	// Whether the file's path is relative to the chart. Otherwise it is the name of one of the job's values.
	IsInChart bool `json:"isInChart"`
	// The first line of the invalid document. A line in Cause counts from there.
	Line int `json:"line"`
	// The parser's error, which may quote Secret data.
	Cause string `json:"cause"`
}

func (e *invalidValues) Error() string { return e.file.Path + " is invalid" }

func (j job) values() (map[string]any, error) {
	all := map[string]any{}
	for _, item := range j.Values {
		more, invalid := parseValues(wire.File{Path: item.Name, Data: []byte(item.Text)})
		if invalid != nil {
			return nil, invalid
		}
		all = loader.MergeMaps(all, more)
	}
	return all, nil
}

func parseValues(file wire.File) (map[string]any, *invalidValues) {
	parsed, err := loader.LoadValues(bytes.NewReader(file.Data))
	if err == nil {
		return parsed, nil
	}
	start := 0
	for _, next := range append(documentStart.FindAllIndex(file.Data, -1), []int{len(file.Data)}) {
		if _, err := loader.LoadValues(bytes.NewReader(file.Data[start:next[0]])); err != nil {
			return nil, &invalidValues{file: file, Line: 1 + bytes.Count(file.Data[:start], []byte("\n")), Cause: err.Error()}
		}
		start = next[0]
	}
	return nil, &invalidValues{file: file, Line: 1, Cause: err.Error()}
}

// findInvalidDefaults checks the values.yaml of a chart and of its subcharts, including packaged ones.
func findInvalidDefaults(prefix string, files []*archive.BufferedFile) *invalidValues {
	for _, file := range files {
		var invalid *invalidValues
		if defaultsPath.MatchString(file.Name) {
			_, invalid = parseValues(wire.File{Path: prefix + file.Name, Data: file.Data})
		} else if packagePath.MatchString(file.Name) {
			packed, _ := archive.LoadArchiveFiles(bytes.NewReader(file.Data))
			invalid = findInvalidDefaults(prefix+file.Name+"/", packed)
		}
		if invalid != nil {
			invalid.IsInChart = true
			return invalid
		}
	}
	return nil
}
