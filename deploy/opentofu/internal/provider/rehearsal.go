// Checks a plan's changes together, because each can fit a quota or the capacity while all do not.

package provider

import (
	"context"
	"regexp"
	"sync"
	"sync/atomic"

	"keelson.io/terraform-provider-keelson/internal/api"
)

// Each check repeats all earlier calls. Calls beyond this number are only tried alone.
const maxRehearsedCalls = 1000

// The methods that CheckChanges accepts.
var rehearsable = regexp.MustCompile(`^(Create|Update)|^(ResizeVolume|RestoreSnapshot)$`)

// rehearsal holds the calls that this run has planned, in an order that respects dependencies.
type rehearsal struct {
	// Set once a change is planned that may free quota or add capacity, unseen by CheckChanges.
	mayGainRoom atomic.Bool

	adding sync.Mutex
	calls  []any

	// Resources are planned in parallel, and one check answers all that have waited for it.
	checking sync.Mutex
	checked  int
	refusals map[int]error
}

// rehearse returns the verdict on a call after all that were planned before it. If no such verdict
// is available, it returns `alone`, the verdict of the call's own dry run.
func (c *cluster) rehearse(ctx context.Context, one call, alone error) error {
	index, isAdded := c.rehearsal.add(one)
	if !isAdded {
		return alone
	}

	r := &c.rehearsal
	r.checking.Lock()
	defer r.checking.Unlock()

	if index >= r.checked {
		calls := r.snapshot()
		response, err := c.call(ctx, "CheckChanges", api.Object{"calls": calls})
		if err != nil {
			return alone
		}
		r.checked, r.refusals = len(calls), api.RefusalsIn(response)
	}

	if refusal := r.refusals[index]; isShortage(refusal) || isShortage(alone) {
		return refusal
	}
	return alone
}

func (r *rehearsal) add(one call) (index int, isAdded bool) {
	if !rehearsable.MatchString(one.method) {
		return 0, false
	}
	request, err := api.RequestJSON(one.method, one.request)
	if err != nil {
		return 0, false
	}

	r.adding.Lock()
	defer r.adding.Unlock()

	if len(r.calls) == maxRehearsedCalls {
		r.mayGainRoom.Store(true)
		return 0, false
	}
	r.calls = append(r.calls, api.Object{"method": one.method, "request": request})
	return len(r.calls) - 1, true
}

func (r *rehearsal) snapshot() []any {
	r.adding.Lock()
	defer r.adding.Unlock()

	return r.calls[:len(r.calls):len(r.calls)]
}

// isCertain reports whether a shortage will still exist when the apply gets to the call.
func (r *rehearsal) isCertain(shortage error) bool {
	return !r.mayGainRoom.Load() && !api.IsTentative(shortage)
}

func isShortage(err error) bool {
	return api.HasReason(err, "over-quota") || api.HasReason(err, "not-placeable")
}
