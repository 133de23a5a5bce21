"""The state graph of a model, or its projection onto some fields, for drawing."""
