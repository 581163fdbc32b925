package payfile

import (
	"fmt"
	"strings"
	"testing"
)

func requiring(t *testing.T, flags ...string) Options {
	o := inEuros(t)
	o.Strict, o.Require.Flag = true, "--require"
	for _, flag := range flags {
		if err := o.Require.Set(flag); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

func TestEveryRowMustHaveTheValuesGivenWithTheRequireFlag(t *testing.T) {
	const paysTwice, violation = paysBob + ", Bob 100 EUR", "but --require allows only"
	for _, c := range []struct{ header, values, flags, want string }{
		{"Tila", "Hyväksytty; HYVA\u0308KSYTTY ", "tila=hyväksytty", paysTwice},
		{"Tila", "Hyväksytty;Odottaa", "tila=hyväksytty", `problems: line 3: "tila" is "Odottaa"`},
		{"状態", "承認済;至急", "状態=承認済;状態=至急", paysTwice},
		{"Work stage", "to\u00a0 pay;b=c", "work-stage=To pay;Work Stage=b=c", paysTwice},
		{"Stage|Side", "A|out", "stage=A;side=out", paysBob},
		{"Stage|Side", "A|A", "stage=A;side=out", violation},
		{"+/-", "-;+", "column-3=-", `problems: line 3: "column-3" is "+"`},
		{"Stage", "payé", "stage=paye", violation},
		{"Stage", "A (revoked)", "stage=A", violation},
		{"Stage", "", "stage=A", violation},
		{"Stage", "", "stage=", paysBob},
		{"Stage", "A", "stage=", violation},
		{"Stage|Side", "A", "stage=A;side=out", violation}, // the row has no cell for Side
		{"Stage|stage", "A|B", "stage=A", violation},
		{"Currency", "EUR;USD", "currency=EUR", violation}, // --require also applies to columns of payment data
		{"Stage", "A", "stage=A;side=", `has no header "side"`},
		{"Stage|Side", "A|out", "stage=A", `"Side" is unknown`},
		{"Status", "Paid", "status=Paid", "already paid"},
		{"Valuutta", "JPY", "valuutta=JPY", "never converted"},
	} {
		expect(t, withColumn(c.header, c.values), requiring(t, strings.Split(c.flags, ";")...), c.want)
	}
}

func TestRequireFlagIsNeverSilentlyIgnored(t *testing.T) {
	o := requiring(t, "stage=A")
	if f, err := readText(withColumn("Stage", "A"), o); err != nil || strings.Contains(fmt.Sprint(f.Notes), "ignored") {
		t.Errorf("%+v, %v", f, err)
	}
	expect(t, edit(t, "private", "text"), o, "this file is XML")
	if err := o.Columns.Set("stage=ignore"); err != nil {
		t.Fatal(err)
	}
	expect(t, withColumn("Stage", "B"), o, "but --require allows only")
	for _, flag := range []string{"", "stage", "=A", "+/-=+"} {
		if o.Require.Set(flag) == nil {
			t.Errorf("%q is accepted", flag)
		}
	}
}
