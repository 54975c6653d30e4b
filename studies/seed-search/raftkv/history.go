package raftkv

import (
	"fmt"
	"math"
	"sort"

	"github.com/anishathalye/porcupine"
)

// Observer records the clients' history and the facts on which all servers must agree.
type Observer struct {
	history   []porcupine.Operation
	facts     map[string]string
	step      int64
	Completed int
}

func (o *Observer) Agree(fact, value string) {
	if earlier, known := o.facts[fact]; known && earlier != value {
		panic(fmt.Sprintf("%s is both %q and %q", fact, earlier, value))
	}
	o.facts[fact] = value
}

func (o *Observer) Begin(op Op) (finish func(value string)) {
	o.step++
	index := len(o.history)
	o.history = append(o.history, porcupine.Operation{Input: op, Call: o.step, Return: math.MaxInt64})
	return func(value string) {
		o.step++
		o.Completed++
		o.history[index].Output, o.history[index].Return = value, o.step
	}
}

// CheckLinearizable returns an error that names the first response that no order of the operations can explain.
func (o *Observer) CheckLinearizable() error {
	step := int64(sort.Search(int(o.step)+1, func(step int) bool { return !o.isLinearizableAt(int64(step)) }))
	for _, operation := range o.history {
		if operation.Return == step {
			return fmt.Errorf("the history is not linearizable: %+v returned %q", operation.Input, operation.Output)
		}
	}
	return nil
}

// isLinearizableAt checks the history up to a step. Operations that return later count as pending.
func (o *Observer) isLinearizableAt(step int64) bool {
	var history []porcupine.Operation
	for _, operation := range o.history {
		if operation.Return > step {
			operation.Output, operation.Return = nil, math.MaxInt64
		}
		if operation.Call <= step {
			history = append(history, operation)
		}
	}
	return porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			suffix := input.(Op).Append
			return suffix != "" || output == nil || output == state, state.(string) + suffix
		},
	}, history)
}
