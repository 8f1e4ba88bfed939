package api

import (
	"errors"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Error is a failed call.
type Error struct {
	Code codes.Code
	// Reason is a stable identifier such as "in-use", or empty.
	Reason string
	// Lines holds the message and the coordinator's hints.
	Lines []string
	// A refusal of CheckChanges that the real call may not get.
	isTentative bool
}

func (e *Error) Error() string {
	return strings.Join(e.Lines, "\n")
}

// HasCode reports whether a call failed with one of the codes.
func HasCode(err error, anyOf ...codes.Code) bool {
	var failure *Error
	return errors.As(err, &failure) && slices.Contains(anyOf, failure.Code)
}

// HasReason reports whether a call failed for that reason.
func HasReason(err error, reason string) bool {
	var failure *Error
	return errors.As(err, &failure) && failure.Reason == reason
}

// IsUnanswered reports whether a call may or may not have taken effect.
func IsUnanswered(err error) bool {
	return HasCode(err, codes.Unavailable, codes.DeadlineExceeded, codes.Canceled)
}

// IsTentative reports whether the real call may succeed although its check was refused.
func IsTentative(err error) bool {
	var failure *Error
	return errors.As(err, &failure) && failure.isTentative
}

// RefusalsIn returns the errors in a response of CheckChanges, by the index of their call.
func RefusalsIn(response Object) map[int]error {
	refusals := map[int]error{}
	for _, refusal := range response.Objects("refusals") {
		failure := &Error{
			Code:        codes.Code(refusal.Int("code")),
			Reason:      refusal.Text("reason"),
			Lines:       []string{refusal.Text("error")},
			isTentative: refusal["tentative"] == true,
		}
		for _, line := range AsList(refusal["details"]) {
			failure.Lines = append(failure.Lines, line.(string))
		}
		refusals[int(refusal.Int("index"))] = failure
	}
	return refusals
}

func errorFrom(err error) *Error {
	outcome := status.Convert(err)
	failure := &Error{Code: outcome.Code(), Lines: []string{outcome.Message()}}
	for _, packed := range outcome.Proto().GetDetails() {
		message := dynamicpb.NewMessage(Message("ErrorDetail"))
		if packed.UnmarshalTo(message) != nil {
			continue
		}
		detail := Decode(message)
		failure.Reason = detail.Text("reason")
		for _, line := range AsList(detail["lines"]) {
			failure.Lines = append(failure.Lines, line.(string))
		}
	}
	return failure
}
