package seafoam

import "fmt"

// word is a value of an enumeration with its name, which is the same in every language.
type word[T any] struct {
	value T
	name  string
}

// nameOf returns the name of a value. A later library can return values that are not known here.
func nameOf[T ~int](kind string, words []word[T], value T) string {
	for _, each := range words {
		if each.value == value {
			return each.name
		}
	}
	return fmt.Sprintf("%s(%d)", kind, int(value))
}

func valueOf[T ~int](kind string, words []word[T], text []byte, into *T) error {
	for _, each := range words {
		if each.name == string(text) {
			*into = each.value
			return nil
		}
	}
	return badArgument(kind, fmt.Sprintf("= %.80q is no word of it", text))
}
