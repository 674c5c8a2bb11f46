// Checks one counter's history with Porcupine. It reads a JSON array of operations from standard input and prints
// Ok, Illegal or Unknown. For an illegal history, it writes Porcupine's visualization to the path in its argument.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const searchTimeMax = time.Minute

// An operation adds Amount to the counter and returns the sum. A read has the amount 0.
type operation struct {
	Process int
	Begin   int64
	End     int64
	Amount  int64
	// Sum is nil if the outcome is unknown.
	Sum *int64
}

var counter = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		sum := state.(int64) + op.Amount
		return op.Sum == nil || *op.Sum == sum, sum
	},
	DescribeOperation: func(input, _ any) string {
		op := input.(operation)
		if op.Sum == nil {
			return fmt.Sprintf("event %d: +%d = unknown", op.Begin, op.Amount)
		}
		return fmt.Sprintf("event %d: +%d = %d", op.Begin, op.Amount, *op.Sum)
	},
}

func main() {
	var operations []operation
	if err := json.NewDecoder(os.Stdin).Decode(&operations); err != nil {
		log.Fatal(err)
	}
	history := make([]porcupine.Operation, len(operations))
	for i, op := range operations {
		history[i] = porcupine.Operation{ClientId: op.Process, Input: op, Call: op.Begin, Return: op.End}
	}
	result, info := porcupine.CheckOperationsVerbose(counter, history, searchTimeMax)
	if result == porcupine.Illegal {
		if err := porcupine.VisualizePath(counter, info, os.Args[1]); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Print(result)
}
