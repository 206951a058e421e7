package seafoam

// Tests expect the engine's own error after a deadline, which a busy machine delays.
func init() { grace *= 20 }

// What tests of tables see of the inside: the vocabularies, by the names of the manifest.

// Words are the numbers of a vocabulary, by word.
func Words() map[string]map[string]int {
	return map[string]map[string]int{
		"error_codes":     numbers(errorCodeWords),
		"event_kinds":     numbers(eventKindWords),
		"hints":           numbers(hintWords),
		"join_reasons":    numbers(joinReasonWords),
		"leader_scopes":   numbers(leaderScopeWords),
		"link_directions": numbers(linkDirectionWords),
		"log_levels":      numbers(logLevelWords),
		"map_event_kinds": numbers(mapEventKindWords),
		"node_ranks":      numbers(nodeRankWords),
		"node_statuses":   numbers(nodeStatusWords),
		"profiles":        numbers(profileWords),
		"term_qualities":  numbers(termQualityWords),
		"validity_bases":  numbers(validityBasisWords),
		"validity_states": numbers(validityStateWords),
	}
}

func numbers[T ~int](words []word[T]) map[string]int {
	made := map[string]int{}
	for _, each := range words {
		made[each.name] = int(each.value)
	}
	return made
}

// WaitOnThreads makes new subscriptions wait as they do on systems where Go's poller cannot watch the
// descriptors of the library, until restore is called.
func WaitOnThreads() (restore func()) {
	before := newPoller
	newPoller = func(*function, uintptr) (waiter, error) { return nil, nil }
	return func() { newPoller = before }
}

// LoadEmbedded loads a library as if the program contained it, in the usual way of this system or
// by its path, and returns its version.
func LoadEmbedded(library, sum string, fromFile bool) (version string, err error) {
	embedded, embeddedSum = library, sum
	defer func() { embedded, embeddedSum = "", "" }()
	open := openEmbedded
	if fromFile {
		open = openEmbeddedFile
	}
	handle, err := open()
	if err != nil {
		return "", err
	}
	find := function{address: findFunction(handle, "seafoam_version")}
	return readText(find.call()), nil
}

// LibraryName is the file name of the shared library.
func LibraryName() string { return libraryName }

// Setting is what an option sets.
func (o Option) Setting() (key, value string, problem error) { return o.key, o.value, o.problem }
