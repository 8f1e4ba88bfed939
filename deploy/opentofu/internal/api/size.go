package api

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

const sizePrefixes = "KMGTP"

var sizePattern = regexp.MustCompile(`^(\d{1,20}(?:\.\d{1,20})?) ?(?:([kKMGTP])(i)?)?B?$`)

// IsSize reports whether a field's values can be written with a unit, such as "10GiB".
func IsSize(field Field) bool {
	isBytes := strings.HasSuffix(field.TextName(), "_bytes") ||
		strings.HasSuffix(string(field.Parent().Name()), "BytesEntry")
	return isBytes && field.Kind() == protoreflect.Uint64Kind
}

// parseSize converts "10GiB", "1.5T" or "4096" to a decimal number of bytes.
func parseSize(text string) (string, error) {
	match := sizePattern.FindStringSubmatch(text)
	if match == nil {
		return "", fmt.Errorf("%.80q is not a size; write 10GiB, 10G (10^9) or plain bytes", text)
	}
	size, _ := new(big.Rat).SetString(match[1])
	base := big.NewRat(1000, 1)
	if match[3] != "" {
		base = big.NewRat(1024, 1)
	}
	if match[2] != "" {
		for range strings.Index(sizePrefixes, strings.ToUpper(match[2])) + 1 {
			size.Mul(size, base)
		}
	}
	if !size.IsInt() {
		return "", fmt.Errorf("%q is not a whole number of bytes", text)
	}
	return size.RatString(), nil
}

var memoryPattern = regexp.MustCompile(`^([\d.]+) ?([KMGTP])I?B?$`)

// parseMemory reads "4G", "4GB" and "4096M" as 4 GiB, as QEMU and the CLI do. A decimal size that
// is a whole number of MiB has always been valid, so it keeps its meaning.
func parseMemory(text string) (string, error) {
	size, err := parseSize(text)
	bytes, _ := strconv.ParseUint(size, 10, 64)
	match := memoryPattern.FindStringSubmatch(strings.ToUpper(text))

	if match == nil || (err == nil && bytes%(1<<20) == 0) {
		return size, err
	}
	return parseSize(match[1] + match[2] + "iB")
}

// FormatSize uses the largest binary unit that is exact.
func FormatSize(bytes int64) string {
	unit := ""
	for _, prefix := range sizePrefixes {
		if bytes == 0 || bytes%1024 != 0 {
			break
		}
		bytes, unit = bytes/1024, string(prefix)+"iB"
	}
	return fmt.Sprint(bytes, unit)
}
