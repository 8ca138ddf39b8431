package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// pflag's own integer flags read 010 as 8, so a script that pads its ids would act on another broker.
func TestEveryIntegerFlagIsDecimal(t *testing.T) {
	t.Parallel()
	integer := regexp.MustCompile(`^(u?int\d*(Slice)?|count|size|stringToInt\d*)$`)
	checked := 0
	eachCommand(rootWithBuiltins(), func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !integer.MatchString(f.Value.Type()) {
				return
			}
			checked++
			name := cmd.CommandPath() + " --" + f.Name
			if err := f.Value.Set("010"); err != nil || f.Value.String() != "10" {
				t.Errorf("%s 010 gives %v, %v; add it with cmdutil.NumberFlag", name, f.Value, err)
			}
			for _, text := range []string{"0x10", "0b1", "0o7", "1_0"} {
				if f.Value.Set(text) == nil {
					t.Errorf("%s takes %s", name, text)
				}
			}
			if err := f.Value.Set("99999999999999999999"); !strings.Contains(fmt.Sprint(err), "too large") {
				t.Errorf("%s does not say that a number is too large: %v", name, err)
			}
		})
	})
	if checked == 0 {
		t.Error("no integer flag was found")
	}
}
