package main

import (
	"os"

	"github.com/zkcontroller/zkcontroller/internal/cli"
)

func main() { os.Exit(cli.Main()) }
