"""LTL model checking under weak and strong fairness."""
