package api

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestEncodeNormalizesOrExplains(t *testing.T) {
	for _, c := range []struct {
		field string
		value any
		want  string
	}{
		{"size_bytes", "1.5KiB", "1536"},
		{"size_bytes", "10G", "10000000000"},
		{"size_bytes", "010", "10"},
		{"size_bytes", FormatSize(3 << 40), "3298534883328"},
		{"size_bytes", FormatSize(1<<30 + 1), "1073741825"},
		{"size_bytes", "0.5", `size_bytes: "0.5" is not a whole number of bytes`},
		{"size_bytes", "-1", `size_bytes: "-1" is not a size`},
		{"tie_breaker_mode", "Never", "never"},
		{"tie_breaker_mode", "TIE_BREAKER_MODE_AUTO", "auto"},
		{"replicas", json.Number("-1"), "replicas: -1 is not a whole number"},
		{"rules", Object{"nodes": []any{"n1", nil}}, "rules.nodes[1]: must not be null"},
	} {
		message, err := Encode(Message("VolumeSpec"), Object{c.field: c.value})
		if err != nil {
			if !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("%v: got the error %q, want %q", c.value, err, c.want)
			}
		} else if got := fmt.Sprint(Decode(message)[c.field]); got != c.want {
			t.Errorf("%v: got %q, want %q", c.value, got, c.want)
		}
	}
}

func TestMemoryUnitsAreBinary(t *testing.T) {
	for text, want := range map[string]string{
		"4G":     "4294967296",
		"4 gb":   "4294967296",
		"4096M":  "4294967296",
		"1.5GiB": "1610612736",
		"16384M": "16384000000",
	} {
		if got, err := parseMemory(text); got != want {
			t.Errorf("%s: got %q and %v, want %q", text, got, err, want)
		}
	}
}
